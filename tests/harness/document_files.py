"""Create small files of PDF, DOCX, XLSX and mail."""

import io
from email.message import EmailMessage
from zipfile import ZipFile

SCAN = "q 600 0 0 790 0 0 cm BI /W 1 /H 1 /BPC 8 /CS /G ID x EI Q"
"""The content of a page that is one picture."""
PASSWORD = f"/Encrypt << /Filter /Standard /V 1 /R 2 /P -4 /O <{'ab' * 32}> /U <{'cd' * 32}> >> /ID [<00> <00>]"


def draw(text, y, x=72, size=10, font="Helvetica"):
    """Return the commands for a text, `y` points below the top of the page."""
    return f"BT /{font} {size} Tf {x} {792 - y} Td <{text.encode('cp1252').hex()}> Tj ET\n"


def create_pdf(*pages, trailer=""):
    fonts = "".join(
        f"/{name} << /Type /Font /Subtype /Type1 /BaseFont /{name} /Encoding /WinAnsiEncoding >>"
        for name in ("Helvetica", "Helvetica-Bold", "Courier")
    )
    kids = " ".join(f"{4 + 2 * index} 0 R" for index in range(len(pages)))
    objects = [
        "<< /Type /Catalog /Pages 2 0 R >>",
        f"<< /Type /Pages /Count {len(pages)} /Kids [{kids}] >>",
        f"<< /Font << {fonts} >> >>",
    ]
    for page in pages:
        contents = f"/Contents {len(objects) + 2} 0 R"
        objects.append(f"<< /Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Resources 3 0 R {contents} >>")
        objects.append(f"<< /Length {len(page)} >>\nstream\n{page}\nendstream")
    text, table = "%PDF-1.4\n", f"xref\n0 {len(objects) + 1}\n0000000000 65535 f \n"
    for number, object_ in enumerate(objects, 1):
        table += f"{len(text):010} 00000 n \n"
        text += f"{number} 0 obj\n{object_}\nendobj\n"
    trailer = f"trailer << /Size {len(objects) + 1} /Root 1 0 R {trailer} >>"
    return f"{text}{table}{trailer}\nstartxref\n{len(text)}\n%%EOF".encode()


def paragraph(text, style="", level=None):
    properties = f'<w:pStyle w:val="{style}"/>' if style else ""
    properties += "" if level is None else f'<w:numPr><w:ilvl w:val="{level}"/><w:numId w:val="1"/></w:numPr>'
    return f"<w:p><w:pPr>{properties}</w:pPr><w:r><w:t>{text}</w:t></w:r></w:p>"


def create_docx(*blocks):
    """Return a document that has the styles `Title` and `Clause`, and a list with the levels "1." and "1.a"."""
    parts = {
        "document": f"<w:body>{''.join(blocks)}</w:body>",
        "styles": '<w:style w:type="paragraph" w:styleId="Title"><w:name w:val="Title"/></w:style>'
        '<w:style w:type="paragraph" w:styleId="Clause"><w:name w:val="Clause"/>'
        '<w:pPr><w:outlineLvl w:val="1"/></w:pPr></w:style>',
        "numbering": '<w:abstractNum w:abstractNumId="0">'
        '<w:lvl w:ilvl="0"><w:numFmt w:val="decimal"/><w:lvlText w:val="%1."/></w:lvl>'
        '<w:lvl w:ilvl="1"><w:numFmt w:val="lowerLetter"/><w:lvlText w:val="%1.%2"/></w:lvl>'
        '</w:abstractNum><w:num w:numId="1"><w:abstractNumId w:val="0"/></w:num>',
    }
    namespace = "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
    with ZipFile(file := io.BytesIO(), "w") as package:
        for name, content in parts.items():
            package.writestr(f"word/{name}.xml", f'<w:{name} xmlns:w="{namespace}">{content}</w:{name}>')
    return file.getvalue()


def create_xlsx(rows, formats=(), merged=(), hidden=()):
    """Return a workbook with the sheet `Prices`. `formats` are pairs of a cell and its number format."""
    import openpyxl

    workbook = openpyxl.Workbook()
    sheet = workbook.active
    sheet.title = "Prices"
    for row in rows:
        sheet.append(row)
    for cell, format_ in formats:
        sheet[cell].number_format = format_
    for range_ in merged:
        sheet.merge_cells(range_)
    for name in hidden:
        workbook.create_sheet(name).sheet_state = "hidden"
    workbook.save(file := io.BytesIO())
    return file.getvalue()


def create_mail(text, subtype="plain", charset="utf-8", **headers):
    message = EmailMessage()
    defaults = {"From": "Zoë Adler <zoe@example.org>", "Subject": "Roof", "Date": "14 May 2026 09:00:00 +0100"}
    for name, value in {**defaults, "Message_ID": "<1@example.org>", **headers}.items():
        message[name.replace("_", "-")] = value
    message.set_content(text, subtype, charset)
    return message.as_bytes()


def create_mbox(*mails):
    return b"".join(b"From - Thu May 14 09:00:00 2026\n" + mail + b"\n" for mail in mails)


def create_samples():
    """Return a file of each format, with the text "Tin."."""
    return {
        "a.pdf": create_pdf(draw("Tin.", 100)),
        "a.docx": create_docx(paragraph("Tin.")),
        "a.xlsx": create_xlsx([["Tin."]]),
        "a.html": b"<!DOCTYPE html><p>Tin.",
        "a.eml": create_mail("Tin."),
    }
