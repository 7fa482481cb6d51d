namespace Kv.Operator.StatusPage;

/// <summary>Renders an accessible table, with a caption and column and row headers.</summary>
internal static class Tables
{
    /// <summary>Renders an HTML table for the status page, with a caption and with column and row headers for screen
    /// readers.</summary>
    /// <param name="id">The HTML ID of the focusable element that wraps the table and scrolls on narrow screens. The
    /// page's script uses the ID to find that element again after an update.</param>
    /// <param name="caption">The table's caption.</param>
    /// <param name="columns">The column headers.</param>
    /// <param name="rows">The table's rows, each with one cell per column. The first cell of a row is the row's
    /// header.</param>
    public static Markup Of(string id, string caption, IReadOnlyList<string> columns, IEnumerable<Markup[]> rows)
    {
        var heads = Markup.Join(columns.Select(column => Markup.Of($"""<th scope="col">{column}</th>""")));
        return Markup.Of(
            $"""
            <div class="scroll" id="{id}" role="region" tabindex="0" aria-label="{caption}">
            <table><caption>{caption}</caption>
            <thead><tr>{heads}</tr></thead>
            <tbody>
            {rows.Select(cells => Row(columns, cells))}</tbody></table></div>

            """);
    }

    // Renders one table row. Each data cell carries its column's name in data-label, because on a phone the style sheet
    // puts each cell on its own line, with that name in front.
    private static Markup Row(IReadOnlyList<string> columns, Markup[] cells)
    {
        IEnumerable<Markup> others =
            cells.Zip(columns, (cell, column) => Markup.Of($"""<td data-label="{column}">{cell}</td>""")).Skip(1);
        return Markup.Of($"""<tr><th scope="row">{cells[0]}</th>{others}</tr>""");
    }
}
