# Images pinned by digest, dual-stack Services, a gateway for the control plane, single sign-on, and extra pod settings.
region: us-west
image:
  digests:
    edge: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
    controlPlane: sha256:123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef0
edge:
  ipFamilyPolicy: PreferDualStack
  ipFamilies: [IPv6, IPv4]
  extraEnvFrom: [{configMapRef: {name: more}}]
  extraContainers: &more
    - name: more
      image: registry.example.com/more:1.0
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      ports: [{name: more, containerPort: 9000}]
      livenessProbe: {tcpSocket: {port: more}}
      readinessProbe: {tcpSocket: {port: more}}
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 16Mi}}
controlPlane:
  ipFamilyPolicy: PreferDualStack
  extraEnvFrom: [{configMapRef: {name: more}}]
  extraContainers: *more
  gateway:
    enabled: true
    parentRefs: [{name: public}]
    hostnames: [control.example.com]
    grpcHostnames: [grpc.example.com]
  config:
    proxy: {trusted: [10.244.0.0/16]}
    sso:
      issuer: https://id.example.com:8443/realms/staff
      client_id: wcdn
      client_secret_file: /run/secrets/sso/password
      ca_file: /run/secrets/sso/ca.crt
      allow_private: true
      dashboard_url: https://control.example.com
      role:
        - {name: web, claims: {hd: acme.example, /org/id: "7"}, scopes: ["files:write"], tenants: [acme]}
        - {name: admin, groups: [cdn-admins], scopes: ["*"], all_tenants: true}
  extraVolumes: [{name: sso, secret: {secretName: wcdn-sso, defaultMode: 0440}}]
  extraVolumeMounts: [{name: sso, mountPath: /run/secrets/sso, readOnly: true}]
networkPolicy:
  controlPlaneFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: gateways}}}]
