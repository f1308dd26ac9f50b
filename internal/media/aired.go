package media

// AiredField has the time at which a segment of a live channel starts, in Unix seconds. Names have no time, and by this
// field an edge keeps a token to its period, and a child from rated programmes.
const AiredField = "Weir-Aired"
