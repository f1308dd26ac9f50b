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

// Check parses an input, and returns its traits. After an error, only Text and Kind are set.
func Check(text string) (Traits, error) {
	in, err := Parse(text)
	if err != nil {
		return Traits{Text: in.Text, Kind: in.Kind}, err
	}
	return Traits{Text: in.Text, Kind: in.Kind, FileName: in.FileName(), ShownFileName: in.ShownFileName(),
		Remote: in.Remote(), Listens: in.Listens(), VerifiesByDefault: in.VerifiesByDefault(), Advice: in.Advice()}, nil
}
