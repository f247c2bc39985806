# Fuzzes every night on twenty pods of a Kubernetes cluster (1.33 or later), and writes one report in the morning.
#
# Before `kubectl apply`, replace both images by one that has the command and your scenarios. The volume needs a storage
# class that lets all nodes write.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: fuzz
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: fuzz
spec:
  schedule: "0 20 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 20
      parallelism: 20
      # A pod that was killed is replaced, and the new one continues its shard.
      backoffLimitPerIndex: 5
      podFailurePolicy:
        rules:
          # The pod had to leave its node. This does not count as a failure.
          - action: Ignore
            onPodConditions:
              - type: DisruptionTarget
                status: "True"
          # The shard is complete and has found a bug, so there is nothing to repeat.
          - action: FailIndex
            onExitCodes:
              operator: In
              values: [1]
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: fuzz
              image: registry.example.com/interregnum:latest
              workingDir: /campaign
              # The name of a job ends with its scheduled time in minutes. That number names the campaign and chooses its seeds.
              command: [sh, -c]
              args:
                - |
                  exec interregnum fuzz "$SCENARIOS" --for "$FOR" --campaign "${JOB##*-}" \
                      --shard auto/20 --out "shards/$JOB_COMPLETION_INDEX" --resume
              env:
                - name: SCENARIOS
                  value: /scenarios
                - name: FOR
                  value: 8h
                - name: JOB
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['batch.kubernetes.io/job-name']
              resources:
                limits:
                  cpu: "4"
                  memory: 4Gi
              volumeMounts:
                - name: campaign
                  mountPath: /campaign
          volumes:
            - name: campaign
              persistentVolumeClaim:
                claimName: fuzz
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: fuzz-report
spec:
  schedule: "0 6 * * *"
  timeZone: Etc/UTC
  jobTemplate:
    spec:
      # This job fails if the campaign has found a bug.
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: report
              image: registry.example.com/interregnum:latest
              workingDir: /campaign
              # The campaign was scheduled 600 minutes before this job. If you change a schedule, change that number too.
              command: [sh, -c]
              args:
                - |
                  exec interregnum report shards/* --campaign "$((${JOB##*-} - 600))" --out report
              env:
                - name: JOB
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['batch.kubernetes.io/job-name']
              volumeMounts:
                - name: campaign
                  mountPath: /campaign
          volumes:
            - name: campaign
              persistentVolumeClaim:
                claimName: fuzz
