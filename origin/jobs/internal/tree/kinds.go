package tree

import (
	"path"
	"slices"
	"strings"
)

// A kind is what a file is by its extension.
type kind int

const (
	unknown kind = iota
	video
	audio
	subtitles
	bitmaps
	image
	nfo
	disc
	document
)

var kinds = func() map[string]kind {
	all := map[string]kind{}
	for k, extensions := range map[kind]string{
		video:     "3g2 3gp asf avi divx dv dvr-ms f4v flv gxf m2t m2ts m2v m4v mk3d mkv mov mp4 mpeg mpg mts mxf nsv nut ogm ogv qt rm rmvb tp trp ts vob webm wmv wtv xvid y4m",
		audio:     "aac ac3 aif aiff ape dts eac3 flac m4a m4b mka mp2 mp3 oga ogg opus wav wma wv",
		subtitles: "ass dfxp mpl sami sbv scc smi srt ssa stl sub ttml vtt",
		bitmaps:   "idx sup",
		image:     "jpeg jpg png tbn webp",
		nfo:       "nfo",
		disc:      "bdmv ifo img iso",
		document:  "db ini json log md md5 pdf sfv sha256 torrent txt url xml",
	} {
		for e := range strings.FieldsSeq(extensions) {
			all["."+e] = k
		}
	}
	return all
}()

func extension(name string) string { return strings.ToLower(path.Ext(name)) }

// partial are the endings that programs give a file, or its companion, while they download it.
var partial = []string{".part", ".partial", ".crdownload", ".download", ".opdownload", ".filepart", ".tmp", ".temp", ".!qb", ".!ut", ".aria2", ".ytdl"}

// IsPartial reports whether a name is that of an unfinished download, or of an editor's backup.
func IsPartial(name string) bool {
	return slices.Contains(partial, extension(name)) || strings.HasSuffix(name, "~")
}

// ofSystems is what file systems, file servers and media servers make.
var ofSystems = []string{"lost+found", "@eadir", "@recycle", "@recently-snapshot", "#recycle", "#snapshot", "$recycle.bin", "recycler", "__macosx",
	"system volume information", "network trash folder", "temporary items", "plex versions", "thumbs.db", "desktop.ini"}

// litter returns why a file or folder is ignored wherever it lies; "": it is not.
func litter(name string) string {
	name = strings.ToLower(name)
	switch {
	case strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "..."): // a title may start with an ellipsis
		return "it is hidden"
	case slices.Contains(ofSystems, name), strings.HasSuffix(name, ".trickplay"):
		return "it belongs to the file system or to another program"
	case name == "video_ts", name == "bdmv":
		return isDisc
	}
	return ""
}

const isDisc = "it is a copy of a disc: make one file of it, such as an .mkv"

// unused returns why a file that is no video and belongs to none is ignored.
func unused(k kind) string {
	switch k {
	case subtitles:
		return "these subtitles belong to no video that is taken: their name has to start with that of its file"
	case bitmaps:
		return "these subtitles are bitmaps: convert them to SRT"
	case image:
		return "this image is no video's poster or backdrop"
	case nfo:
		return "it describes no video that is taken"
	case disc:
		return isDisc
	}
	return "its extension is not that of a video, audio, subtitles or a poster"
}
