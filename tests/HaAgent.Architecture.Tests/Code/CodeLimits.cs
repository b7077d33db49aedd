using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>
/// The limits on C# code that the formatter cannot enforce. Each method returns <c>path:line</c> items.
/// </summary>
internal static partial class CodeLimits
{
    public const int MaxColumns = 120;
    public const int MaxProductMethodLines = 60;
    public const int MaxTestMethodLines = 80;
    public const int MaxNesting = 3;
    public const int MaxConstructorParameters = 6;

    /// <summary>
    /// A line that holds only a string literal may be wider, so that a message can be found with grep.
    /// </summary>
    public static IEnumerable<string> FindWideLines(SourceFile file) =>
        from line in file.Root.GetText().Lines
        where line.Span.Length > MaxColumns && !SingleLiteral().IsMatch(line.ToString())
        where !file.Root.FindToken(line.Start).IsKind(SyntaxKind.MultiLineRawStringLiteralToken)
        select $"{file.Path}:{line.LineNumber + 1}";

    /// <summary>Blank lines and comments are not counted. A method that is one lookup table has no limit.</summary>
    public static IEnumerable<string> FindLongMethods(SourceFile file)
    {
        var limit = file.IsProduct ? MaxProductMethodLines : MaxTestMethodLines;
        return FindBodies(file).Where(body => !IsLookupTable(body) && CountCodeLines(body) > limit).Select(file.Locate);
    }

    public static IEnumerable<string> FindDeepNesting(SourceFile file) =>
        file.Find<StatementSyntax>()
            .Where(statement => AddsNesting(statement) && statement.Ancestors().Count(AddsNesting) >= MaxNesting)
            .Select(file.Locate);

    public static IEnumerable<string> FindNestedTernaries(SourceFile file) =>
        file.Find<ConditionalExpressionSyntax>().Where(IsInsideTernary).Select(file.Locate);

    /// <summary>Records are exempt, because their parameters are the data that they hold.</summary>
    public static IEnumerable<string> FindLargeConstructors(SourceFile file) =>
        file.Find<ParameterListSyntax>()
            .Where(list => list.Parent is ConstructorDeclarationSyntax or ClassDeclarationSyntax)
            .Where(list => list.Parameters.Count > MaxConstructorParameters)
            .Select(file.Locate);

    private static IEnumerable<SyntaxNode> FindBodies(SourceFile file) =>
        file.Find<SyntaxNode>()
            .Where(node => node is BlockSyntax or ArrowExpressionClauseSyntax)
            .Where(node => node.Parent is MemberDeclarationSyntax or AccessorDeclarationSyntax);

    private static bool IsLookupTable(SyntaxNode body) =>
        body is ArrowExpressionClauseSyntax { Expression: SwitchExpressionSyntax or CollectionExpressionSyntax };

    private static int CountCodeLines(SyntaxNode body) =>
        body.DescendantTokens().DistinctBy(token => token.GetLocation().GetLineSpan().StartLinePosition.Line).Count();

    private static bool AddsNesting(SyntaxNode node) =>
        node switch
        {
            IfStatementSyntax => node.Parent is not ElseClauseSyntax,
            ForStatementSyntax or CommonForEachStatementSyntax or WhileStatementSyntax or DoStatementSyntax => true,
            _ => node is SwitchStatementSyntax,
        };

    private static bool IsInsideTernary(SyntaxNode node) =>
        node.Ancestors()
            .TakeWhile(ancestor => ancestor is not AnonymousFunctionExpressionSyntax)
            .Any(ancestor => ancestor is ConditionalExpressionSyntax);

    [GeneratedRegex("""^\s*([?:+]|=>)?\s*(Message = |\w+: )?[$@]*".*"(u8)?[,;)]*$""")]
    private static partial Regex SingleLiteral();
}
