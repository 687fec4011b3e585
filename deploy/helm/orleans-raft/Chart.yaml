apiVersion: v2
name: orleans-raft
description: A cluster of Orleans.Raft, from the Silo image or from an application's own image.
type: application
version: 0.8.0
appVersion: 0.8.0
