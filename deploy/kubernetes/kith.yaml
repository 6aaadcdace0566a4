# Kith on each node of a Kubernetes cluster, with the node's network: its services are reachable at the nodes' addresses, from
# pods too. docs/guides/operate/installation.md explains how to install it.
apiVersion: v1
kind: Namespace
metadata:
  name: kith
  labels:
    pod-security.kubernetes.io/enforce: privileged # the node's network and one of its directories
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: kithd
  namespace: kith
  labels: {app.kubernetes.io/name: kith}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: kith}
  # Stopping a pod stops its services, so they move first. Update one node at a time, each after the previous is back.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1}
  minReadySeconds: 10
  template:
    metadata:
      labels: {app.kubernetes.io/name: kith}
    spec:
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 90 # other hosts take over within 30 s, then the services stop
      containers:
        - name: kithd
          image: registry.example/kith:0.5.0 # built by deploy/container/build
          args: [--bind, $(NODE_IP)]
          # securityContext: {privileged: true} is for services with limits, and for those that are images.
          env:
            - name: NODE_IP
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
          ports: # so that no other pod of the node gets them
            - {name: probe, containerPort: 5484}
            - {name: pub, containerPort: 5485}
            - {name: http, containerPort: 5486}
            - {name: dns, containerPort: 5487, protocol: UDP}
            - {name: dns-tcp, containerPort: 5487}
            - {name: bulk, containerPort: 5488}
          # Services count towards this container's resources: allow for them, or set no limits.
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          startupProbe:
            exec: {command: [kith, info]}
            timeoutSeconds: 6
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            exec: {command: [kith, info]}
            timeoutSeconds: 6
            periodSeconds: 10
          # A restart stops the node's services, so the daemon is restarted only after a minute without a response.
          livenessProbe:
            exec: {command: [kith, info]}
            timeoutSeconds: 6
            periodSeconds: 10
            failureThreshold: 6
          volumeMounts:
            - {name: data, mountPath: /var/lib/kith}
            - {name: token, mountPath: /etc/kith/token, subPath: token, readOnly: true}
      volumes:
        - name: data
          hostPath: {path: /var/lib/kith, type: DirectoryOrCreate}
        - name: token
          secret: {secretName: kith-token, defaultMode: 0400}
