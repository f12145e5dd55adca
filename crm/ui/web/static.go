package web

import (
	"bytes"
	"compress/gzip"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"
)

// staticFiles serves the files of the page. Scripts and styles are compressed once, for the browsers that take that.
func staticFiles(files fs.FS) http.Handler {
	plain := http.FileServerFS(files)
	var compressed sync.Map // by name
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, "/")
		extension := path.Ext(name)
		w.Header().Set("Vary", "Accept-Encoding")
		if extension != ".js" && extension != ".css" || !acceptsGzip(r) {
			plain.ServeHTTP(w, r)
			return
		}
		data, known := compressed.Load(name)
		if !known {
			text, err := fs.ReadFile(files, name)
			if err != nil {
				plain.ServeHTTP(w, r) // which says what is wrong
				return
			}
			data, _ = compressed.LoadOrStore(name, compress(text))
		}
		w.Header().Set("Content-Type", mime.TypeByExtension(extension))
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(data.([]byte))
	})
}

// acceptsGzip reports whether a request names gzip without a weight, as browsers do.
func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if strings.TrimSpace(coding) == "gzip" {
			return true
		}
	}
	return false
}

func compress(text []byte) []byte {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	_, _ = z.Write(text) // a buffer takes everything
	_ = z.Close()
	return out.Bytes()
}
