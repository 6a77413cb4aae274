# The configuration in the container image: one node, for clients on the container's host. For others, set the
# advertised addresses with variables or --set, or mount a file in place of this one: docs/operate/install.md.
data_dir: /var/lib/jangada

grpc: {listen: 0.0.0.0:7092, advertised: 127.0.0.1:7092}
peer: {listen: 0.0.0.0:6092, advertised: 127.0.0.1:6092}
http: {listen: 0.0.0.0:8092, advertised: 127.0.0.1:8092}
kafka: {listen: 0.0.0.0:9092}

# The node starts only with authentication, or with JANGADA_SET_ALLOW_ANONYMOUS=true.
allow_anonymous: false
