# The settings of the installed node: /etc/lockd/lockd.yaml. The keys are the flags that
# "lockd --help" lists, without the dashes. "lockd restart" makes lockd read them anew.

#name: n1
#listen: 10.0.0.1:7410
#tls-cert: /etc/lockd/node.crt
#tls-key: /etc/lockd/node.key
#audit-log: /var/log/lockd/audit.jsonl
