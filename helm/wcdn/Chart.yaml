apiVersion: v2
name: wcdn
description: One region of WCDN, a content delivery network (CDN) for Walrus, with edges, a control plane and a shared cache
type: application
version: 0.1.0
# That of the images; a test holds it to the programs.
appVersion: "0.1.0"
kubeVersion: ">=1.30.0-0"
keywords: [walrus, cdn, cache]
annotations:
  licenses: Apache-2.0
