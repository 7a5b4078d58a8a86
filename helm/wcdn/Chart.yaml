apiVersion: v2
name: wcdn
description: One region of WCDN, a content delivery network (CDN) for Walrus, with edges, a control plane and a shared cache
type: application
version: 0.1.0
# Version of the images. A test checks that it matches the binaries.
appVersion: "0.1.0"
kubeVersion: ">=1.30.0-0"
keywords: [walrus, cdn, cache]
annotations:
  licenses: Apache-2.0
