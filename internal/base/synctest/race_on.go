//go:build race

package synctest

const racing = true
