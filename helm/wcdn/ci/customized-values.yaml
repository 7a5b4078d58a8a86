# The pod settings that most charts accept.
region: us-west
global: {imageRegistry: mirror.example.com}
image: {repository: cdn/wcdn}
serviceAccount: {create: true, annotations: {example.com/role: cdn}}
podLabels: {team: cdn, app.kubernetes.io/component: ignored}
podSecurityContext: {runAsUser: 1000660000, fsGroup: 1000660000, runAsGroup: ""}
securityContext: {runAsNonRoot: true}
logLevel: warn
edge:
  logLevel: debug
  podLabels: {team: edge}
  podSecurityContext: {runAsUser: 20000}
  updateStrategy: {type: OnDelete}
  podDisruptionBudget: {minAvailable: 50%}
  topologySpreadConstraints:
    - {topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}
    - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
  extraInitContainers:
    - name: prepare
      image: registry.example.com/prepare:1.0
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 16Mi}}
valkey:
  replicas: 3
  podDisruptionBudget: {enabled: false}
