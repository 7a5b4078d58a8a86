# Edges behind an ingress controller and a gateway, with an existing Redis.
region: eu-west
network: testnet
edge:
  kind: Deployment
  service: {type: ClusterIP}
  config: {proxy: {trusted: [10.244.0.0/16]}}
  ingress: {enabled: true, className: nginx, hosts: [cdn.example.com], tlsSecret: cdn}
  gateway: {enabled: true, parentRefs: [{name: public}], hostnames: [cdn.example.com]}
redis: {urls: ["rediss://redis.example.com:6390"], username: wcdn, existingSecret: redis, ca: true}
backup: {destination: none}
