namespace HaAgent.Bench.Footprint;

/// <summary>One measurement of one agent. It fills one cell of the result table.</summary>
/// <param name="Label">The row label. Results with the same label appear in the same row.</param>
/// <param name="Format">The .NET number format, including the unit: <c>0.0 MB</c>.</param>
internal sealed record BenchmarkResult(string Label, double Value, string Format);
