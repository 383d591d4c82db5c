# Two gateways that share the logins of many accounts, and the Redis that keeps them.
#
# 1. Put your own values into the Secrets below: `openssl rand -base64 32` makes a key, `openssl rand -hex 24` a password.
# 2. Give the gateway a certificate: a Secret `quorate-tls` with `tls.crt` and `tls.key`, from cert-manager or by
#    kubectl create secret tls quorate-tls --cert=gateway.pem --key=gateway.key
# 3. Build the image as `Dockerfile` says, and write its name below in place of registry.example.com/quorate. Then:
#    kubectl apply -f kubernetes.yaml
# 4. Log in, once for each account:
#    kubectl exec -it deploy/quorate -- quorate init --account acme --issuer https://login.example --client-id my-service
#    kubectl exec -it deploy/quorate -- quorate login --account acme --device
# 5. Make a secret for each client:
#    kubectl exec deploy/quorate -- quorate gateway secret my-api --opens acme
#
# Clients ask https://quorate:7867/v1/accounts/acme/token.
apiVersion: v1
kind: Secret
metadata:
  name: quorate
type: Opaque
stringData:
  # 32 bytes in base64. Whoever has it has every login.
  key: REPLACE-WITH-A-KEY
  store: redis://:REPLACE-WITH-A-PASSWORD@quorate-redis:6379
---
apiVersion: v1
kind: Secret
metadata:
  name: quorate-redis
type: Opaque
stringData:
  # The same password as above. No login is ever evicted, and each write is in the log.
  redis.conf: |
    requirepass REPLACE-WITH-A-PASSWORD
    appendonly yes
    maxmemory-policy noeviction
    dir /data
---
apiVersion: v1
kind: Service
metadata:
  name: quorate-redis
spec:
  clusterIP: None
  selector:
    app: quorate-redis
  ports:
    - port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate-redis
spec:
  serviceName: quorate-redis
  # One server is as safe as its volume. For more: a Redis with replicas, by its operator or your cloud, and its URL above.
  replicas: 1
  selector:
    matchLabels:
      app: quorate-redis
  template:
    metadata:
      labels:
        app: quorate-redis
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
        - name: redis
          image: redis:8
          args: [redis-server, /etc/redis/redis.conf]
          ports:
            - containerPort: 6379
          readinessProbe:
            tcpSocket:
              port: 6379
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          volumeMounts:
            - { name: config, mountPath: /etc/redis, readOnly: true }
            - { name: data, mountPath: /data }
      volumes:
        - name: config
          secret:
            secretName: quorate-redis
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  selector:
    app: quorate
  ports:
    - port: 7867
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app: quorate
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app: quorate
  template:
    metadata:
      labels:
        app: quorate
    spec:
      # A gateway that ends waits for the answers to its refreshes, 120 s at most.
      terminationGracePeriodSeconds: 150
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
        - name: gateway
          image: registry.example.com/quorate
          args:
            - gateway
            - --listen=0.0.0.0:7867
            - --tls-cert=/etc/quorate-tls/tls.crt
            - --tls-key=/etc/quorate-tls/tls.key
            - --allow-host=quorate
            - --allow-host=quorate.default.svc
          env:
            - { name: HOME, value: /tmp }
            - { name: QUORATE_KEY, value: "file:/etc/quorate/key" }
            - name: QUORATE_STORE
              valueFrom:
                secretKeyRef: { name: quorate, key: store }
            # This volume outlives the container, so a response is kept when the container restarts.
            - { name: QUORATE_SPOOL, value: /spool/quorate }
          ports:
            - containerPort: 7867
          # It stays alive while Redis is away: it has what may have to be put back there.
          livenessProbe:
            httpGet: { path: /healthz, port: 7867, scheme: HTTPS }
            periodSeconds: 30
            failureThreshold: 4
          readinessProbe:
            httpGet: { path: /readyz, port: 7867, scheme: HTTPS }
            periodSeconds: 5
          lifecycle:
            preStop:
              # Others learn within seconds that it ends.
              exec:
                command: [sleep, "5"]
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: spool, mountPath: /spool }
            - { name: secrets, mountPath: /etc/quorate, readOnly: true }
            - { name: tls, mountPath: /etc/quorate-tls, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: spool, emptyDir: {} }
        - name: secrets
          secret:
            secretName: quorate
            items: [{ key: key, path: key }]
        - name: tls
          secret:
            secretName: quorate-tls
