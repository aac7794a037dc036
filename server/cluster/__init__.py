"""Several nodes with one memory, coordinated by etcd."""
