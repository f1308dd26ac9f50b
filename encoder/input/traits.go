package input

// Traits are what the check of a config needs to know of an input. They are as its methods of the same names return them.
type Traits struct {
	Text              string
	Kind              Kind
	FileName          string
	ShownFileName     string
	Remote            bool
	Listens           bool
	VerifiesByDefault bool
	Advice            []string
}

// Check is [Parse] for a caller that neither opens nor shows the input. It does not look for the secrets of a URL, which
// takes most of the time. After an error, only Text and Kind are set.
func Check(text string) (Traits, error) {
	in, err := parse(text)
	if err != nil {
		return Traits{Text: in.Text, Kind: in.Kind}, err
	}
	return Traits{Text: in.Text, Kind: in.Kind, FileName: in.FileName(), ShownFileName: in.ShownFileName(),
		Remote: in.Remote(), Listens: in.Listens(), VerifiesByDefault: in.VerifiesByDefault(), Advice: in.Advice()}, nil
}
