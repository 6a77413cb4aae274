# The configuration of this machine's node. After a change: systemctl restart jangada
# Every option, with its default and unit: /usr/share/jangada/jangada.yaml
# `jangada node listen` and `jangada node join` rewrite this file; they keep its options and these opening lines.
data_dir: /var/lib/jangada

# A node that listens beyond loopback needs authentication, or true here.
allow_anonymous: false
