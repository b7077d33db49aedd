namespace HaAgent.Build.Common;

/// <summary>An expected failure of a build step. The message is printed without a stack trace.</summary>
internal sealed class BuildException(string message) : Exception(message);
