package plaintext

import "testing"

func TestMarkupIsLeftOutAndOtherTextStays(t *testing.T) {
	f := func(in, want string) {
		t.Helper()
		if got := Of(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
	for _, same := range []string{"", "AT&T", "Rock&regroup", "1 < 2 > 0", "<Live> at Wembley", "I <3 you", "ميدان"} {
		f(same, same)
	}
	f("<p>One</p><P class='x'>t<b>w</b>o<br/>three</p>", "One two three")
	f("Tom &amp;amp; Jerry&#39;s caf&eacute;", "Tom & Jerry's café")
	f("&lt;i&gt;Final&lt;/i&gt;", "Final")
	f("<![CDATA[Cup]]><!-- note -->", "Cup")
	f(`A<script>alert("<b>")</script>B<img src=x onerror=alert(1)>`, "A B")
	f(" A\u202e\r\n B ", "A B")
}
