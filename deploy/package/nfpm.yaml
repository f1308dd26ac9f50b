# The .deb and the .rpm. deploy/package/build sets the variables, and appends the contents.
name: weir
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: httpd
priority: optional
maintainer: ${MAINTAINER}
license: Apache-2.0
description: |-
  HLS origin and edge cache
  Encoders push live channels to weir's origin, or it has FFmpeg encode them.
  A cluster of edges serves them to viewers, while the origin sees each object
  once. The package has systemd units for all of it on one machine, and for
  origin, edge and encoder apart. Encoding needs FFmpeg 5.1 or later.
disable_globbing: true
recommends: [ca-certificates, ffmpeg]
overrides:
  deb:
    depends: [passwd]
    scripts:
      postinstall: deploy/package/deb/postinst
      preremove: deploy/package/deb/prerm
      postremove: deploy/package/deb/postrm
  rpm:
    depends: [/bin/sh, /usr/bin/find, /usr/sbin/useradd]
    scripts:
      postinstall: deploy/package/rpm/post
      preremove: deploy/package/rpm/preun
      postremove: deploy/package/rpm/postun
rpm:
  buildhost: localhost
contents:
