apiVersion: v2
name: orleans-raft
description: A cluster of Orleans.Raft, from the Silo image or from an application's own image.
type: application
version: 0.9.0
appVersion: 0.9.0
