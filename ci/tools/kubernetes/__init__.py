"""ci/kubernetes: the container file, the Helm chart and the CronJob on a Kubernetes with one node."""
