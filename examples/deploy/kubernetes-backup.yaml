# A daily backup of the cluster of kubernetes.yaml.
#
# Add a token where you have made the cluster's credentials. The file "tokens" there replaces the nodes' file, so
# check that grep lists all your other clients:
#
#   CREDENTIALS=~/dhtd-credentials
#   grep -v '^#' $CREDENTIALS/tokens && BACKUP=$(dhtd make-token $CREDENTIALS/tokens backup observe)
#
# Repeat "create secret" of kubernetes.yaml, and then:
#
#   kubectl create secret generic dht-backup --from-literal=token=$BACKUP --from-file=$CREDENTIALS/authority.pem
#   kubectl apply -f examples/deploy/kubernetes-backup.yaml
#   kubectl create job dht-backup-now --from=cronjob/dht-backup
#
# The alerts DhtdBackupOld and DhtdBackupMissing need kube-state-metrics.

apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: dht-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      # Room for ten backups: seven old ones, the new one, its temporary file, and an old one that a killed run
      # has not deleted yet.
      storage: 100Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: dht-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The command retries by itself. After exit code 7 or 8 a further attempt would only add another file.
      backoffLimit: 0
      # Without a deadline, a job that hangs or never gets its volume would forbid all later ones.
      activeDeadlineSeconds: 21600
      template:
        spec:
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: dhtd
              imagePullPolicy: IfNotPresent
              command: [dht, --token-file=/etc/dhtd/token, backup, /backup, --keep=7, --members=3, --allow-fewer]
              env:
                - {name: DHT_SERVER, value: "dhtd-clients:9876"}
                - {name: DHT_TLS_AUTHORITY, value: /etc/dhtd/authority.pem}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                - {name: credentials, mountPath: /etc/dhtd, readOnly: true}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: dht-backup}
            - name: credentials
              secret: {secretName: dht-backup, defaultMode: 0440}
