package alert

import (
	"fmt"
	"strings"
	"time"
)

// layouts are the directives of date(1) that a layout of package time can say.
var layouts = map[byte]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'h': "Jan", 'c': "Mon Jan _2 15:04:05 2006", 'd': "02", 'D': "01/02/06",
	'e': "_2", 'F': "2006-01-02", 'H': "15", 'I': "03", 'j': "002", 'm': "01", 'M': "04", 'p': "PM", 'r': "03:04:05 PM", 'R': "15:04",
	'S': "05", 'T': "15:04:05", 'x': "01/02/06", 'X': "15:04:05", 'y': "06", 'Y': "2006", 'z': "-0700", 'Z': "MST",
}

// Format writes a time as date(1) of GNU coreutils 9.1 does in the locale C, with %N also after a number of digits. What it does not know
// stays as it is.
func Format(t time.Time, format string) string {
	var b strings.Builder
	for i := 0; i < len(format); i++ {
		if format[i] != '%' || i+1 == len(format) {
			b.WriteByte(format[i])
			continue
		}
		start := i
		i++
		digits := 0
		for i < len(format)-1 && format[i] >= '0' && format[i] <= '9' {
			digits = min(10*digits+int(format[i]-'0'), 9)
			i++
		}
		c := format[i]
		layout, known := layouts[c]
		switch {
		case c == 'N':
			nanos := fmt.Sprintf("%09d", t.Nanosecond())
			if digits == 0 {
				digits = len(nanos)
			}
			b.WriteString(nanos[:digits])
		case known:
			b.WriteString(t.Format(layout))
		case c == 's':
			fmt.Fprint(&b, t.Unix())
		case c == 'C':
			fmt.Fprintf(&b, "%02d", t.Year()/100)
		case c == 'k':
			fmt.Fprintf(&b, "%2d", t.Hour())
		case c == 'l':
			fmt.Fprintf(&b, "%2d", (t.Hour()+11)%12+1)
		case c == 'u':
			fmt.Fprint(&b, (int(t.Weekday())+6)%7+1)
		case c == 'w':
			fmt.Fprint(&b, int(t.Weekday()))
		case c == 'G':
			year, _ := t.ISOWeek()
			fmt.Fprint(&b, year)
		case c == 'g':
			year, _ := t.ISOWeek()
			fmt.Fprintf(&b, "%02d", year%100)
		case c == 'V':
			_, week := t.ISOWeek()
			fmt.Fprintf(&b, "%02d", week)
		case c == 'U':
			fmt.Fprintf(&b, "%02d", (t.YearDay()+6-int(t.Weekday()))/7)
		case c == 'W':
			fmt.Fprintf(&b, "%02d", (t.YearDay()+6-(int(t.Weekday())+6)%7)/7)
		case c == 'n':
			b.WriteByte('\n')
		case c == 't':
			b.WriteByte('\t')
		case c == '%':
			b.WriteByte('%')
		default:
			b.WriteString(format[start : i+1])
		}
	}
	return b.String()
}
