apiVersion: batch/v1
kind: CronJob
metadata: {name: handover, namespace: @namespace}
spec:
  schedule: "0 0 1 1 *"
  suspend: true
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
          - name: handover
            image: @image-mainstay
            imagePullPolicy: Never
            resources: {requests: {cpu: 10m}}
            command: [sh, /script/handover.sh]
            securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
            volumeMounts: [{name: shared, mountPath: /shared}, {name: script, mountPath: /script, readOnly: true}]
          volumes:
          - {name: script, configMap: {name: scripts}}
          - {name: shared, hostPath: {path: @shared, type: Directory}}
