# A campaign of the simulator every night. docs/operate/kubernetes.md shows how to set it up.
# Each pod but the last runs a shard. The last one waits for them, merges their results, and writes the history.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: orrery-campaign
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 50Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: orrery-campaign
spec:
  schedule: "17 1 * * *"
  # The history must have only one writer.
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      # Both are SHARDS plus one.
      completions: 5
      parallelism: 5
      # A shard that finds a failure is not repeated, and does not stop the others.
      backoffLimitPerIndex: 0
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 101
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          volumes:
            - name: campaign
              persistentVolumeClaim: {claimName: orrery-campaign}
            - name: tmp
              emptyDir: {}
          containers:
            - name: campaign
              # Replace it by your image, under a tag that does not move during a run: shards of different programs are refused.
              image: localhost/orrery:0.5.0
              env:
                - {name: SHARDS, value: "4"}
                - {name: MINUTES, value: "120"}
                # How long the last pod waits for the shards, which shrink their failures after MINUTES.
                - {name: WAIT_MINUTES, value: "180"}
                # Further flags of `orrery-sim campaign`.
                - {name: FLAGS, value: ""}
                # Not empty for the first run only. Afterwards a missing history is an error.
                - {name: NEW_HISTORY, value: ""}
                # The shards and reports of older runs are deleted. The history keeps what is needed to replay a failure.
                - {name: KEEP_DAYS, value: "14"}
                - {name: JOB, valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/job-name']"}}}
                - {name: JOB_UID, valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}}
              workingDir: /campaign
              command:
                - sh
                - -euc
                - |
                  # A job's name may be used again, and the run's name chooses the seeds.
                  run=$JOB-${JOB_UID%%-*}
                  set -- --history history ${NEW_HISTORY:+--new-history}
                  mkdir -p "runs/$run/shards"
                  if [ "$JOB_COMPLETION_INDEX" -lt "$SHARDS" ]; then
                    exec orrery-sim campaign "$@" --minutes "$MINUTES" --run "$run" --shard "$JOB_COMPLETION_INDEX/$SHARDS" \
                      --out "runs/$run/shards/$JOB_COMPLETION_INDEX" $FLAGS
                  fi
                  find runs -mindepth 1 -maxdepth 1 -mtime "+$KEEP_DAYS" -exec rm -r {} +
                  exec orrery-sim merge "runs/$run/shards" "$@" --wait-minutes "$WAIT_MINUTES" --out "runs/$run/report"
              resources:
                requests: {cpu: "2", memory: 4Gi}
                limits: {cpu: "2", memory: 4Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: campaign, mountPath: /campaign}
                - {name: tmp, mountPath: /tmp}
