"""Create small files of PDF, office programs, pictures and mail."""

import io
from email.message import EmailMessage
from pathlib import PurePosixPath
from zipfile import ZipFile

from server.documents.reading import read_document
from server.importers.sources import ReadOptions, Source

SCAN = "q 600 0 0 790 0 0 cm BI /W 1 /H 1 /BPC 8 /CS /G ID x EI Q"
"""The content of a page that is one picture."""
PASSWORD = f"/Encrypt << /Filter /Standard /V 1 /R 2 /P -4 /O <{'ab' * 32}> /U <{'cd' * 32}> >> /ID [<00> <00>]"


def read_page(name, text):
    """Return the document that a sync makes of a file with this text."""
    data = text.encode()
    source = Source(name, PurePosixPath(name), len(data), lambda: io.BytesIO(data), lambda: data)
    return read_document(source, ReadOptions())


def draw(text, y, x=72, size=10, font="Helvetica"):
    """Return the commands for a text, `y` points below the top of the page."""
    return f"BT /{font} {size} Tf {x} {792 - y} Td <{text.encode('cp1252').hex()}> Tj ET\n"


def create_pdf(*pages, trailer="", page_entries="", font_entries=""):
    fonts = "".join(
        f"/{name} << /Type /Font /Subtype /Type1 /BaseFont /{name} /Encoding /WinAnsiEncoding {font_entries}>>"
        for name in ("Helvetica", "Helvetica-Bold", "Courier")
    )
    fonts += "/ZapfDingbats << /Type /Font /Subtype /Type1 /BaseFont /ZapfDingbats >>"
    kids = " ".join(f"{4 + 2 * index} 0 R" for index in range(len(pages)))
    objects = [
        "<< /Type /Catalog /Pages 2 0 R >>",
        f"<< /Type /Pages /Count {len(pages)} /Kids [{kids}] >>",
        f"<< /Font << {fonts} >> >>",
    ]
    for page in pages:
        contents = f"/Contents {len(objects) + 2} 0 R {page_entries}"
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
    """Return a document that has the styles `Title`, `Void` and `Clause`, and a list with the levels "1." and "1.a"."""
    parts = {
        "document": f"<w:body>{''.join(blocks)}</w:body>",
        "styles": '<w:style w:type="paragraph" w:styleId="Title"><w:name w:val="Title"/></w:style>'
        '<w:style w:type="character" w:styleId="Void"><w:name w:val="Void"/><w:rPr><w:strike/></w:rPr></w:style>'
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


def create_xlsx(rows, formats=(), merged=(), hidden=(), struck=()):
    """Return a workbook with the sheet `Prices`. `formats` are pairs of a cell and its number format."""
    import openpyxl

    workbook = openpyxl.Workbook()
    sheet = workbook.active
    sheet.title = "Prices"
    for row in rows:
        sheet.append(row)
    for cell, format_ in formats:
        sheet[cell].number_format = format_
    for cell in struck:
        sheet[cell].font = openpyxl.styles.Font(strike=True)
    for range_ in merged:
        sheet.merge_cells(range_)
    for name in hidden:
        workbook.create_sheet(name).sheet_state = "hidden"
    workbook.save(file := io.BytesIO())
    return file.getvalue()


def rewrite_part(data, name, old, new):
    """Return an office file in which one part has `new` instead of `old`."""
    with ZipFile(io.BytesIO(data)) as source, ZipFile(file := io.BytesIO(), "w") as package:
        assert old in source.read(name)
        for each in source.namelist():
            package.writestr(each, source.read(each).replace(old, new) if each == name else source.read(each))
    return file.getvalue()


def create_pptx(*slides):
    """Return a presentation. Each slide is a title, a text, and any functions that add to it."""
    import pptx

    presentation = pptx.Presentation()
    for title, text, *changes in slides:
        slide = presentation.slides.add_slide(presentation.slide_layouts[1])
        slide.shapes.title.text, slide.placeholders[1].text = title, text
        for change in changes:
            change(slide)
    presentation.save(file := io.BytesIO())
    return file.getvalue()


def create_odt(body, styles="", manifest=""):
    prefixes = ("office", "text", "table", "style", "draw")
    namespaces = " ".join(f'xmlns:{each}="urn:oasis:names:tc:opendocument:xmlns:{each}:1.0"' for each in prefixes)
    with ZipFile(file := io.BytesIO(), "w") as package:
        package.writestr("mimetype", "application/vnd.oasis.opendocument.text")
        package.writestr("META-INF/manifest.xml", f"<manifest>{manifest}</manifest>")
        package.writestr(
            "content.xml",
            f"<office:document-content {namespaces}><office:automatic-styles>{styles}</office:automatic-styles>"
            f"<office:body><office:text>{body}</office:text></office:body></office:document-content>",
        )
    return file.getvalue()


def create_scan(page, height=100):
    """Return a picture of the top of a PDF's page."""
    import pypdfium2

    with pypdfium2.PdfDocument(create_pdf(page)) as document:
        return document[0].render(2, crop=(0, 792 - height, 300, 0)).to_pil().convert("RGB")


def save_picture(image, format_="PNG", **options):
    image.save(file := io.BytesIO(), format_, **options)
    return file.getvalue()


def draw_picture(image):
    """Return the commands of a page that has only this picture."""
    size, pixels = f"/W {image.width} /H {image.height}", image.convert("L").tobytes().hex()
    placement = f"{image.width / 2} 0 0 {image.height / 2} 0 400 cm"
    return f"q {placement} BI {size} /BPC 8 /CS /G /F /AHx ID {pixels}> EI Q"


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
    """Return a file of each format that needs no OCR, with the text "Tin."."""
    return {
        "a.pdf": create_pdf(draw("Tin.", 100)),
        "a.docx": create_docx(paragraph("Tin.")),
        "a.xlsx": create_xlsx([["Tin."]]),
        "a.pptx": create_pptx(("", "Tin.")),
        "a.odt": create_odt("<text:p>Tin.</text:p>"),
        "a.html": b"<!DOCTYPE html><p>Tin.",
        "a.eml": create_mail("Tin."),
    }
