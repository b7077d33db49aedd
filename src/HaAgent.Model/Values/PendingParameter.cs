namespace HaAgent.Model.Values;

/// <summary>A server parameter whose new value takes effect at the next restart.</summary>
public sealed record PendingParameter(string Name, string OldValue, string NewValue);
