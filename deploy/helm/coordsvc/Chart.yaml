apiVersion: v2
name: coordsvc
description: A gRPC and REST service that finds the coordinators of Kafka consumer groups, and checks whether it is safe to stop a broker.
type: application
version: 0.1.0
# The tag of the image, unless image.tag is set.
appVersion: 0.1.0
# Since 1.30, a preStop hook can sleep without a shell in the image.
kubeVersion: ">=1.30.0-0"
home: https://github.com/coordsvc/coordsvc
sources:
  - https://github.com/coordsvc/coordsvc
keywords: [kafka, grpc, consumer-group, coordinator]
maintainers:
  - name: coordsvc
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/category: streaming-messaging
