# Varnish as a CDN before a weir edge that checks its viewers:
#   varnishd -a :80 -f varnish-edge.vcl -s malloc,4g \
#     -p idle_send_timeout=1800 -p send_timeout=3600 -p pipe_timeout=1800
# Without those three, Varnish disconnects a viewer who pauses a video for a minute.
# The edge decides about every request, and Varnish sends the segments from its cache.
# What to change: the edge's address and port.
# The edge needs this machine's address in clients.trusted_proxies.
# Varnish opens a connection for each request: run sysctl net.ipv4.tcp_tw_reuse=1, so that it does not run out of ports.
# docs/cache.md says how this works; a test plays through this very file.
vcl 4.1;

backend edge {
	.host = "192.0.2.20";
	.port = "8090";
	# Linux resends a lost SYN after 1 s.
	.connect_timeout = 1500ms;
	# Longer than the edge holds a request for what is not there yet.
	.first_byte_timeout = 30s;
	.between_bytes_timeout = 15s;
}

sub vcl_recv {
	# The edge has admitted the viewer to a segment, and has named its key: see vcl_deliver.
	if (req.restarts > 0) {
		return (hash);
	}
	unset req.http.Weir-Cache;
	unset req.http.X-Forwarded-Host;

	# Endless MPEG-TS and videos as one file, also by the URLs of IPTV apps. Varnish would
	# read them into its memory as fast as they come, and end them after send_timeout.
	if (req.url ~ "/(index\.ts|video\.mp4|video\.mkv)(\?|$)" || req.url ~ "^/+(streaming/)?timeshift" ||
	    req.url ~ "^/+((live|movie|series)/)?[^/]+/[^/]+/\d+(\.(ts|mp4|mkv))?(\?|$)") {
		return (pipe);
	}

	# Every other request goes to the edge too. Varnish can share a segment that still grows.
	set req.http.Weir-Cache = "ask-growing";
	return (pass);
}

sub vcl_hash {
	hash_data(req.http.Host);
	hash_data(req.http.Weir-Cache);
	return (lookup);
}

sub vcl_backend_fetch {
	# Each request has a new connection. On an idle one, a silent edge would cost the whole first_byte_timeout.
	set bereq.http.Connection = "close";
}

sub vcl_backend_response {
	if (bereq.uncacheable) {
		return (deliver);
	}
	# The edge repeats the key in a response that may be kept under it.
	if (beresp.status != 200 || beresp.http.Weir-Cache != bereq.http.Weir-Cache) {
		set beresp.ttl = 1s;
		set beresp.uncacheable = true;
		return (deliver);
	}
	# A key stands for the same bytes for ever.
	set beresp.ttl = 7d;
	unset beresp.http.Vary;
	return (deliver);
}

sub vcl_backend_error {
	set beresp.ttl = 0s;
	set beresp.grace = 0s;
	set beresp.keep = 0s;
}

sub vcl_deliver {
	if (req.restarts == 0 && resp.status == 305 && resp.http.Weir-Cache) {
		set req.http.Weir-Cache = resp.http.Weir-Cache;
		set req.http.Weir-Allow-Origin = resp.http.Access-Control-Allow-Origin;
		set req.http.Weir-Allow-Credentials = resp.http.Access-Control-Allow-Credentials;
		set req.http.Weir-Expose-Headers = resp.http.Access-Control-Expose-Headers;
		set req.http.Weir-Vary = resp.http.Vary;
		return (restart);
	}
	if (req.restarts > 0) {
		# Which page may read it differs from viewer to viewer.
		unset resp.http.Access-Control-Allow-Origin;
		unset resp.http.Access-Control-Allow-Credentials;
		unset resp.http.Access-Control-Expose-Headers;
		if (req.http.Weir-Allow-Origin != "") {
			set resp.http.Access-Control-Allow-Origin = req.http.Weir-Allow-Origin;
			set resp.http.Access-Control-Expose-Headers = req.http.Weir-Expose-Headers;
		}
		if (req.http.Weir-Allow-Credentials != "") {
			set resp.http.Access-Control-Allow-Credentials = req.http.Weir-Allow-Credentials;
		}
		if (req.http.Weir-Vary != "") {
			set resp.http.Vary = req.http.Weir-Vary;
		}
		unset resp.http.Weir-Cache;
		set resp.http.X-Cache = "MISS";
		if (obj.hits > 0) {
			set resp.http.X-Cache = "HIT";
		}
	}
	unset resp.http.Via;
	unset resp.http.X-Varnish;
}
