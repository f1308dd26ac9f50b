# Varnish as it comes.
vcl 4.1;

backend origin {
	.host = "{{.OriginHost}}";
	.port = "{{.OriginPort}}";
}
