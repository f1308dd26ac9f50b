# weir with tokens, metrics and everything else that is on by default, except that a full processor refuses no viewer.
listen: {{.Host}}:{{.Port}}
tls: {listen: "{{.Host}}:{{.Secure}}", cert_file: cert.pem, key_file: key.pem}
name: peers
origins: [http://{{.Origin}}]
cache: {memory: 2GiB}
admin: {listen: "{{.Host}}:{{.Admin}}"}
{{.Overload}}
{{if .Tokens}}tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}{{end}}
