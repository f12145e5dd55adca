// Package ui has the front ends below it: the shell, the compatibility tools and the web page. They parse and print, and
// leave the work to crm/admin. The tests here hold them and the API to the same results.
package ui
