#!/usr/bin/env bash
# Draws the README's chart from the tables of docs/reference/performance.md, and prints it as SVG.
#
#   tests/Kv.Benchmarks/draw-chart.sh > docs/images/performance.svg
#
# The chart also includes the rows in which etcd is better.
set -euo pipefail

# Each line is a heading, or a row of the page and the label that the chart gives it.
rows='Higher is better
Small puts of one key a second|Small puts a second
Small linearizable ranges of one key a second|Small reads a second
Lower is better
Cores of all members|CPU behind a real API server
Cores of all members at 1000 nodes|CPU for 1,000 imitated nodes
Largest heap at 1000 nodes, MB|Heap at that load
p99 of writes at 1000 nodes, ms|p99 of writes at that load
Pause of writes when the leader is killed, ms|Pause when the leader is killed
Disk writes of a member at 1000 nodes, MB/s|Disk writes at 1,000 nodes
Resident memory when idle, MiB|Resident memory when idle
CPU for a new connection with a certificate, ms|CPU for a new TLS connection'

ROWS=$rows awk -F ' *[|] *' '
    function text(x, y, attributes, content) {
        body = body sprintf("<text x=\"%d\" y=\"%d\"%s>%s</text>\n", x, y, attributes, content)
    }

    function heading(title) {
        y += 10
        text(20, y + 14, " font-weight=\"bold\"", title)
        higherIsBetter = title ~ /^Higher/
        y += 24
    }

    function bar(row, label,    width, isBetter) {
        if (!(row in ratios)) {
            print "draw-chart.sh: the page has no row \"" row "\"" > "/dev/stderr"
            exit 1
        }
        width = ratios[row] * scale
        isBetter = (ratios[row] > 1) == higherIsBetter
        text(left - 10, y + 14, " text-anchor=\"end\"", label)
        body = body sprintf("<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"18\" rx=\"2\" fill=\"%s\"/>\n",
            left, y, width, isBetter ? "#0969da" : "#bc6a00")
        text(left + width + 6, y + 14, "", sprintf("%.1f×", ratios[row]))
        y += 26
    }

    NF == 6 && $5 + 0 > 0 { ratios[$2] = $5 + 0 }

    END {
        left = 290; scale = 125; y = 58
        count = split(ENVIRON["ROWS"], lines, "\n")
        for (i = 1; i <= count; i++) {
            if (split(lines[i], parts, "|") == 1) heading(parts[1]); else bar(parts[1], parts[2])
        }
        text(20, 28, " font-size=\"17\" font-weight=\"bold\"", "kv-node as a multiple of etcd 3.7.1")
        text(20, 50, "", "Three members with TLS share two cores. Blue: kv-node is better. Orange: etcd is better.")
        text(left + scale, y + 20, " text-anchor=\"middle\"", "etcd = 1")

        printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"800\" height=\"%d\" role=\"img\"", y + 34
        print " font-family=\"Helvetica, Arial, sans-serif\" font-size=\"14\" fill=\"#1f2328\">"
        print "<rect width=\"100%\" height=\"100%\" rx=\"6\" fill=\"#ffffff\"/>"
        printf "%s", body
        printf "<path d=\"M%d 84V%d\" stroke=\"#1f2328\" stroke-dasharray=\"4 3\"/>\n</svg>\n", left + scale, y + 2
    }
' "$(dirname "$0")/../../docs/reference/performance.md"
