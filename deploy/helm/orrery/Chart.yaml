apiVersion: v2
name: orrery
description: A distributed transactional key-value database
type: application
version: 0.5.0
appVersion: 0.5.0
# From this release on, a pod whose volume claim was deleted gets a new one.
kubeVersion: ">= 1.27.0-0"
