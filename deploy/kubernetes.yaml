# Three nodes on three machines of a Kubernetes cluster. See docs/CONTAINERS.md.
apiVersion: v1
kind: Service
metadata:
  name: lockd
spec:
  # Keep this. A cluster IP would keep clients connected to a pod that is cut off from the others.
  clusterIP: None
  # Keep this, and set it in any other Service for these pods. No node is ready before it has found
  # the others. None is ready while all disks stand still either, and keepalives must still arrive.
  publishNotReadyAddresses: true
  selector: {app: lockd}
  ports:
    - {name: client, port: 7410}
    - {name: peer, port: 7411}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: lockd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockd
spec:
  serviceName: lockd
  replicas: 3
  # One after the other, the first pod would wait for the second for ever.
  podManagementPolicy: Parallel
  # A JVM caches addresses for 30 s, so the pods must not all move within that time.
  # With Parallel, this works from Kubernetes 1.34 on. Older versions ignore it.
  minReadySeconds: 20
  selector:
    matchLabels: {app: lockd}
  template:
    metadata:
      labels: {app: lockd}
    spec:
      automountServiceAccountToken: false
      # Variables such as LOCKD_PORT would look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: lockd}
      containers:
        - name: lockd
          image: lockd:0.11.0-dev
          args:
            - --name=$(POD)
            - --advertise=https://$(POD).lockd.$(NAMESPACE).svc:7410
            - --allow-host=lockd,lockd.$(NAMESPACE),lockd.$(NAMESPACE).svc,lockd.$(NAMESPACE).svc.cluster.local
            - --initial-cluster=lockd-0=lockd-0.lockd:7411,lockd-1=lockd-1.lockd:7411,lockd-2=lockd-2.lockd:7411
            - --cluster-key=/etc/lockd/cluster.key
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          ports:
            - {name: client, containerPort: 7410}
            - {name: peer, containerPort: 7411}
          startupProbe:
            httpGet: {path: /livez, port: 7410, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          # /livez stays 200 without a leader and while the disk stands still. Never use /readyz here.
          livenessProbe:
            httpGet: {path: /livez, port: 7410, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready if it can acknowledge log entries. Evictions wait while any other pod is not.
          # A rolling update waits only for pods that it has replaced: run "lockctl check --voters 3" first.
          readinessProbe:
            httpGet: {path: /readyz, port: 7410, scheme: HTTPS}
            timeoutSeconds: 5
          # No limit on CPU: a throttled leader loses its lease.
          # This memory serves 1 000 clients (docs/SIZING.md).
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/lockd}
            - {name: socket, mountPath: /run/lockd}
            - {name: key, mountPath: /etc/lockd, readOnly: true}
      volumes:
        - {name: socket, emptyDir: {medium: Memory}}
        - {name: key, secret: {secretName: lockd, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
