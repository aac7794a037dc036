apiVersion: v2
name: memql
description: A memory backend for AI agents, as one server or as a cluster on etcd.
type: application
version: 0.9.0
appVersion: 0.9.0
