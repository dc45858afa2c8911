# Three nodes on Kubernetes. install.md says how this file is tested.
#
# The nodes have the safe settings of "dhtd make-cluster", which is the recipe for plain machines (see production.md).
#
#   docker build -t dhtd -f examples/deploy/Dockerfile .     # then push the image, and put its name below at "image"
#
# Make the credentials with a dhtd on your machine. Replace "default" by your namespace. The certificate is valid for a
# year. Store the three tokens: the file has only their hashes.
#
#   CREDENTIALS=~/dhtd-credentials
#   AUTHORITY=~/dhtd-authority-key.pem
#   NAMES="dhtd-clients dhtd-clients.default dhtd-clients.default.svc dhtd-clients.default.svc.cluster.local"
#   dhtd make-certificate $CREDENTIALS dhtd '*.dhtd.default.svc' '*.dhtd.default.svc.cluster.local' $NAMES \
#     --keep-authority $AUTHORITY
#   dhtd make-secret $CREDENTIALS/secret
#   ADMIN=$(dhtd make-token $CREDENTIALS/tokens admin operate)
#   APP=$(dhtd make-token $CREDENTIALS/tokens app write)
#   MONITOR=$(dhtd make-token $CREDENTIALS/tokens monitor read no-key/)
#
#   kubectl create secret generic dhtd --from-file=$CREDENTIALS --dry-run=client -o yaml | kubectl apply -f -
#   kubectl apply -f examples/deploy/kubernetes.yaml
#   kubectl rollout status statefulset/dhtd
#
# If no pod has started, for example because of a wrong image, the controller replaces only one of them after the next
# "apply", and that one waits for the others. So correct this file, apply it, and delete all pods:
#
#   kubectl delete pod -l app=dhtd
#
# After a change of the files repeat "create secret". The pods get the files in about a minute, without a restart.
# Keep the authority's key, and never put it into the Secret. To renew the certificate without a change at the clients,
# remove $CREDENTIALS/*.pem, and repeat make-certificate with --authority in place of --keep-authority.
#
# Give a client authority.pem and its token, but never the Secret dhtd. In the cluster:
#
#   curl --cacert authority.pem -u "app:$APP" -X PUT -d hello https://dhtd-clients:9876/kv/greeting
#
# Remove one node at a time, here the fourth. The answer of "forget" must say that nothing is lost:
#
#   kubectl scale statefulset/dhtd --replicas=3
#   echo "Authorization: Bearer $ADMIN" | kubectl exec -i dhtd-0 -- \
#     curl -sS --cacert /etc/dhtd/authority.pem -H @- -X POST 'https://localhost:9876/dht/forget?name=dhtd-3'
#   kubectl delete pvc data-dhtd-3

# For the nodes: the name dhtd has the addresses of all pods, also of those that are not ready. A pod is ready when it
# has found the others.
apiVersion: v1
kind: Service
metadata:
  name: dhtd
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: dhtd}
  ports: [{name: https, port: 9876}]
---
# For clients: only pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: dhtd-clients
spec:
  selector: {app: dhtd}
  ports: [{name: https, port: 9876}]
---
# When machines are drained, only one node at a time is stopped.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dhtd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: dhtd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dhtd
spec:
  serviceName: dhtd
  replicas: 3
  # Otherwise the second pod is started when the first one is ready, and the first one waits for the second.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: dhtd}
  template:
    metadata:
      labels: {app: dhtd}
    spec:
      # Variables that describe services, such as DHTD_PORT, have the names of dhtd's options.
      enableServiceLinks: false
      # After SIGTERM a node hands its data over. In a rolling update it also waits until the previous pod has caught
      # up, and a kill would stop the service. The node gives up by itself when there is no progress. But beside a dead
      # pod it waits until this time is over, so repair or replace that pod within the hour.
      terminationGracePeriodSeconds: 3600
      # Each pod needs a machine of its own, because two voters on one machine would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: dhtd}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: dhtd
          image: dhtd
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          args:
            - --name=$(POD_NAME)
            - --zone=$(MACHINE)
            - --host=0.0.0.0
            # The service dhtd gives each pod this name.
            - --advertise=$(POD_NAME).dhtd.$(POD_NAMESPACE).svc:9876
            - --join=dhtd:9876
            # The number of pods. With less, pods that restart empty behind a broken network could found a second
            # cluster. For the same reason never force-delete a pod that may still run.
            - --expect=3
            - --data-dir=/data/dhtd
            # In a cluster that has other numbers, run "dht set-copies --replicas 3 --min 2" first.
            - --min-copies=2
            - --replace-damaged
            # A rolling update ignores the disruption budget, and would take the majority away beside a dead pod.
            - --stop-waits-for-members
            - --tokens=/etc/dhtd/tokens
            - --cluster-secret-file=/etc/dhtd/secret
            - --tls-certificate=/etc/dhtd/certificate.pem
            - --tls-key=/etc/dhtd/key.pem
            - --tls-authority=/etc/dhtd/authority.pem
          ports: [{name: https, containerPort: 9876}]
          # dhtd starts a thread for each CPU of the limit. The memory fits the default --cache: see capacity.md.
          resources:
            requests: {cpu: "1", memory: 1536Mi}
            limits: {cpu: "2", memory: 1536Mi}
          # The probes need neither a token nor TLS.
          # A node answers only after it has opened its data directory, which can take minutes after a crash. Until
          # then, for up to 30 minutes, this probe keeps the liveness probe from killing the node.
          startupProbe:
            httpGet: {path: /healthz, port: https}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /readyz, port: https}
            periodSeconds: 1
            failureThreshold: 1
          livenessProbe:
            httpGet: {path: /healthz, port: https}
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that fails this probe or the startup probe hangs, so it must not get the pod's grace period.
            terminationGracePeriodSeconds: 30
          lifecycle:
            # Kubernetes needs some seconds to keep new clients away from a pod that ends.
            preStop:
              exec: {command: [sleep, "5"]}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            # Use no subPath: Kubernetes does not update such files.
            - {name: credentials, mountPath: /etc/dhtd, readOnly: true}
      volumes:
        - name: credentials
          # The files belong to root and to the fsGroup.
          secret: {secretName: dhtd, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
